import { expect, test } from 'vitest'
import { ottla, startBroker } from '../processes.ts'

test('quotas are set, listed and removed', { timeout: 120_000 }, async () => {
  const broker = await startBroker(['--port', '0', '--memory'])
  const run = async (...args: string[]) => {
    const { code, out, err } = await ottla(['quota', ...args, '-b', broker.bootstrap])
    return code === 0 ? out.replace(/ +/g, ' ').trim() : `exit ${code}: ${err}`
  }
  try {
    expect(await run('list')).toBe('There are no quotas.')
    expect(await run('set', '--user', 'alice', '--produce', '1MB', '--cpu', '12.5')).toBe('user alice: produce 1000000 bytes/s, cpu 12.5%')
    expect(await run('set', '--user', '*', '--client-id', 'app', '--consume', '500kB')).toContain('every user, client id app')
    expect(await run('set', '--ip', '10.0.0.1')).toContain('specify a quota')
    expect(await run('set', '--ip', 'a name', '--connections', '5')).toContain('is not a valid IP address')
    expect(await run('remove', '--user', 'alice')).toBe('user alice has no quotas any more.')
    expect(await run('list')).toBe('CLIENTS QUOTAS\nevery user, client id app consume 500000 bytes/s')
  } finally {
    await broker.stop()
  }
})
