// The database of the Node programs.
// @ts-expect-error: pg brings no types
import pg from 'pg'

export const pool = new pg.Pool({ connectionString: process.env['DATABASE_URL'] })

/** Without a listener, a broken connection ends the process. @param {Error} error */
const report = error => console.error(error.message)
pool.on('error', report).on('connect', (/** @type {NodeJS.EventEmitter} */ client) => client.on('error', report))
