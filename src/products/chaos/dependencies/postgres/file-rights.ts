// The rights that the program's role has on Ottla's own server while the SQL files run. Pure.
// Facts:
// - Up to Postgres 15, CREATEROLE can grant any role but a superuser, also the three that run programs and reach files. They are deleted.
// - From Postgres 16 on, CREATEROLE passes on only the attributes and roles that it has itself.
// - A logical slot loads the library that its creator names. A copy of a database has no slots, so a physical slot takes its place.
// - Many files and migrations name the role postgres. Here it is an ordinary role.

/** For the superuser, in the template, before any SQL of the user has run. */
export const lendRights = (role: string, version: number): string => `
  DELETE FROM pg_authid WHERE rolname IN ('pg_execute_server_program', 'pg_read_server_files', 'pg_write_server_files');
  REVOKE ALL ON FUNCTION pg_create_logical_replication_slot FROM PUBLIC;
  ALTER FUNCTION pg_create_logical_replication_slot RENAME TO ottla_unused;
  CREATE FUNCTION pg_catalog.pg_create_logical_replication_slot(INOUT slot_name name, plugin name, temporary bool = false,
    twophase bool = false, failover bool = false, OUT lsn pg_lsn) LANGUAGE sql AS 'SELECT * FROM pg_create_physical_replication_slot($1)';
  CREATE ROLE postgres ADMIN ${role};
  ALTER SCHEMA public OWNER TO ${role};
  ALTER ROLE ${role} CREATEROLE CREATEDB REPLICATION BYPASSRLS;
  ${version >= 15 ? `GRANT SET ON PARAMETER session_replication_role TO ${role};` : ''}
  ${version >= 16 ? `ALTER ROLE ${role} SET createrole_self_grant = 'set, inherit'` : ''}`

/** The OIDs below are those of Postgres itself. */
const FIRST_OID = 16_384

const forOtherRoles = (role: string, command: string) => `DO $$ DECLARE other name; BEGIN
  FOR other IN SELECT rolname FROM pg_roles WHERE oid >= ${FIRST_OID} AND rolname <> '${role}' LOOP
    BEGIN EXECUTE format('${command}', other); EXCEPTION WHEN invalid_grant_operation THEN END;
  END LOOP; END $$`

/**
 * For the superuser, in the template, with only pg_catalog in its search path. The program's role stays a member of the files' roles,
 * because it logs in for any of them, and their policies must apply to it.
 */
export const takeRightsBack = (role: string, version: number): string => `
  ${forOtherRoles(role, `REASSIGN OWNED BY %I TO ${role}`)};
  ${forOtherRoles(role, `GRANT %I TO ${role}`)};
  ${version >= 15 ? `REVOKE SET ON PARAMETER session_replication_role FROM ${role};` : ''}
  UPDATE pg_authid SET rolcreaterole = false, rolcreatedb = false, rolreplication = false, rolbypassrls = false WHERE oid >= ${FIRST_OID};
  DELETE FROM pg_auth_members WHERE roleid < ${FIRST_OID} AND member >= ${FIRST_OID};
  UPDATE pg_auth_members SET admin_option = false;
  SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT temporary`

export const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`

/** Returns SQL for the file's own session, after which a statement that has failed with this message may succeed. */
export function remedyFor(message: string, role: string): string | undefined {
  const missing = /^role "(.*)" does not exist$/.exec(message)?.[1]
  if (missing !== undefined) return `CREATE ROLE ${quoted(missing)} ROLE ${role}`
  if (/^must be member of role|^permission denied to (set role|drop objects)/.test(message))
    return forOtherRoles(role, `GRANT %I TO ${role}`)
  // The new owner of a table must be allowed to create it.
  const schema = /^permission denied for schema (.*)/.exec(message)?.[1]
  return schema && `GRANT ALL ON SCHEMA ${quoted(schema)} TO PUBLIC`
}
