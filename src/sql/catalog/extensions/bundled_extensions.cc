#include "sql/catalog/extensions/bundled_extensions.h"

namespace orrery::sql {
namespace {

// The bodies run under the caller's search path, so each function sets one.
constexpr std::string_view kModdatetimeScript = R"sql(
CREATE FUNCTION moddatetime() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  kind regtype;
BEGIN
  IF TG_LEVEL <> 'ROW' OR TG_WHEN <> 'BEFORE' OR TG_OP <> 'UPDATE' OR TG_NARGS <> 1 THEN
    RAISE internal_error USING MESSAGE = 'moddatetime: must be fired before UPDATE, for each row, with one argument';
  END IF;
  SELECT atttypid INTO kind FROM pg_attribute WHERE attrelid = TG_RELID AND attname = TG_ARGV[0] AND attnum > 0;
  IF kind IS NULL THEN
    RAISE triggered_action_exception USING MESSAGE = format('"%s" has no attribute "%s"', TG_TABLE_NAME, TG_ARGV[0]);
  ELSIF kind NOT IN ('timestamp'::regtype, 'timestamptz'::regtype) THEN
    RAISE triggered_action_exception USING MESSAGE =
      format('attribute "%s" of "%s" must be type TIMESTAMP or TIMESTAMPTZ', TG_ARGV[0], TG_TABLE_NAME);
  END IF;
  RETURN jsonb_populate_record(NEW, jsonb_build_object(TG_ARGV[0], now()));
END $$;
)sql";

constexpr std::string_view kLoScript = R"sql(
CREATE DOMAIN lo AS pg_catalog.oid;
CREATE FUNCTION lo_oid(lo) RETURNS pg_catalog.oid LANGUAGE sql STRICT IMMUTABLE PARALLEL SAFE
  AS 'SELECT $1::pg_catalog.oid';
CREATE FUNCTION lo_manage() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  before oid;
  after oid;
BEGIN
  IF TG_LEVEL <> 'ROW' OR TG_NARGS < 1 THEN
    RAISE internal_error USING MESSAGE = TG_NAME || ': must be fired for each row, with the name of a column';
  END IF;
  IF TG_OP = 'INSERT' THEN RETURN NEW; END IF;
  EXECUTE format('SELECT ($1).%I', TG_ARGV[0]) INTO before USING OLD;
  IF TG_OP = 'UPDATE' THEN EXECUTE format('SELECT ($1).%I', TG_ARGV[0]) INTO after USING NEW; END IF;
  IF before IS NOT NULL AND before IS DISTINCT FROM after THEN PERFORM lo_unlink(before); END IF;
  IF TG_OP = 'DELETE' THEN RETURN OLD; END IF;
  RETURN NEW;
END $$;
)sql";

// The functions run with the caller's privileges, and row security confines a role to the jobs that run as itself.
// A role with BYPASSRLS is confined by the trigger check_owner, because it could otherwise run commands as a superuser.
// services/cron_scheduler.cc reads these tables.
constexpr std::string_view kCronScript = R"sql(
CREATE SCHEMA cron;
CREATE SEQUENCE cron.jobid_seq;
CREATE SEQUENCE cron.runid_seq;
CREATE TABLE cron.job (
  jobid bigint PRIMARY KEY DEFAULT pg_catalog.nextval('cron.jobid_seq'),
  schedule text NOT NULL,
  command text NOT NULL,
  nodename text NOT NULL DEFAULT 'localhost',
  nodeport int NOT NULL DEFAULT 0,
  database text NOT NULL DEFAULT pg_catalog.current_database(),
  username text NOT NULL DEFAULT current_user,
  active boolean NOT NULL DEFAULT true,
  jobname text,
  CONSTRAINT jobname_username_uniq UNIQUE (jobname, username));
CREATE TABLE cron.job_run_details (
  jobid bigint,
  runid bigint PRIMARY KEY DEFAULT pg_catalog.nextval('cron.runid_seq'),
  job_pid int,
  database text,
  username text,
  command text,
  status text,
  return_message text,
  start_time timestamptz,
  end_time timestamptz);
CREATE TABLE cron.next_run (jobid bigint PRIMARY KEY, due timestamptz, planned_in name, planned_for oid);
ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY;
ALTER TABLE cron.job_run_details ENABLE ROW LEVEL SECURITY;
CREATE POLICY cron_job_policy ON cron.job USING (username OPERATOR(pg_catalog.=) current_user);
CREATE POLICY cron_job_run_details_policy ON cron.job_run_details USING (username OPERATOR(pg_catalog.=) current_user);
GRANT SELECT, DELETE ON cron.job, cron.job_run_details TO PUBLIC;
GRANT INSERT (schedule, command, database, username, active, jobname),
  UPDATE (schedule, command, database, username, active, jobname) ON cron.job TO PUBLIC;
GRANT USAGE ON SEQUENCE cron.jobid_seq TO PUBLIC;
SELECT pg_catalog.pg_extension_config_dump(name::regclass, '')
  FROM pg_catalog.unnest('{cron.job, cron.jobid_seq, cron.job_run_details, cron.runid_seq}'::text[]) name;

CREATE FUNCTION cron.plan_next_run() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  runner oid := coalesce((SELECT oid FROM pg_roles WHERE rolname = NEW.username), 0);
BEGIN
  IF octet_length(NEW.schedule) > 1000 OR octet_length(NEW.command) > 1000000 THEN
    RAISE program_limit_exceeded USING MESSAGE = 'a schedule can have 1000 bytes, and a command 1000000';
  END IF;
  IF TG_OP <> 'DELETE' AND NEW.nodename NOT IN ('localhost', '') THEN
    RAISE feature_not_supported USING MESSAGE = 'a job for another host (nodename) is not supported';
  END IF;
  IF TG_OP <> 'DELETE' AND NEW.nodeport NOT IN (0, coalesce(inet_server_port(), 0))
     AND NEW.nodeport IS DISTINCT FROM OLD.nodeport THEN
    IF TG_OP = 'UPDATE' THEN
      RAISE feature_not_supported USING MESSAGE = 'a job for another server (nodeport) is not supported';
    END IF;
    -- In a dump, every job has the port of the server that was dumped.
    RAISE WARNING 'job % will run in this cluster, and not at port %', NEW.jobid, NEW.nodeport;
  END IF;
  IF TG_OP = 'UPDATE' AND (OLD.jobid, OLD.schedule, OLD.active) = (NEW.jobid, NEW.schedule, NEW.active)
     AND EXISTS (SELECT FROM cron.next_run WHERE jobid = OLD.jobid AND planned_in = current_database()) THEN
    UPDATE cron.next_run SET planned_for = runner WHERE jobid = OLD.jobid AND planned_for <> runner;
    RETURN NULL;
  END IF;
  IF TG_OP <> 'INSERT' THEN DELETE FROM cron.next_run WHERE jobid = OLD.jobid; END IF;
  IF TG_OP <> 'DELETE' THEN
    INSERT INTO cron.next_run
      VALUES (NEW.jobid, orrery.next_cron_time(NEW.schedule, clock_timestamp()), current_database(), runner)
      ON CONFLICT (jobid) DO UPDATE SET due = excluded.due, planned_in = excluded.planned_in, planned_for = runner;
  END IF;
  RETURN NULL;
END $$;
REVOKE ALL ON FUNCTION cron.plan_next_run() FROM PUBLIC;
CREATE TRIGGER plan_next_run AFTER INSERT OR UPDATE OR DELETE ON cron.job
  FOR EACH ROW EXECUTE FUNCTION cron.plan_next_run();
ALTER TABLE cron.job ENABLE ALWAYS TRIGGER plan_next_run;

CREATE FUNCTION cron.check_owner() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF (OLD.username <> current_user OR NEW.username <> current_user)
     AND NOT (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN
    RAISE insufficient_privilege USING MESSAGE = 'must be superuser to change a job of another role';
  END IF;
  RETURN NULL;
END $$;
REVOKE ALL ON FUNCTION cron.check_owner() FROM PUBLIC;
CREATE TRIGGER check_owner AFTER INSERT OR UPDATE OR DELETE ON cron.job
  FOR EACH ROW EXECUTE FUNCTION cron.check_owner();
CREATE TRIGGER check_owner AFTER INSERT OR UPDATE ON cron.job_run_details
  FOR EACH ROW EXECUTE FUNCTION cron.check_owner();
ALTER TABLE cron.job ENABLE ALWAYS TRIGGER check_owner;
ALTER TABLE cron.job_run_details ENABLE ALWAYS TRIGGER check_owner;

CREATE FUNCTION cron.check_job(database text, username text) RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF username <> current_user AND NOT (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN
    RAISE insufficient_privilege USING MESSAGE = 'must be superuser to create a job for another role';
  ELSIF NOT has_database_privilege(username, database, 'CONNECT') THEN
    RAISE insufficient_privilege USING MESSAGE = format('role "%s" cannot connect to "%s"', username, database);
  ELSIF NOT (SELECT rolcanlogin FROM pg_roles WHERE rolname = username) THEN
    RAISE insufficient_privilege USING MESSAGE = format('role "%s" cannot log in', username);
  END IF;
END $$;

CREATE FUNCTION cron.schedule_in_database(job_name text, schedule text, command text, database text,
                                          username text DEFAULT NULL, active boolean DEFAULT true)
RETURNS bigint LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  SELECT cron.check_job($4, coalesce($5, current_user));
  INSERT INTO cron.job (jobname, schedule, command, database, username, active)
    VALUES ($1, $2, $3, $4, coalesce($5, current_user), $6)
    ON CONFLICT ON CONSTRAINT jobname_username_uniq
    DO UPDATE SET schedule = excluded.schedule, command = excluded.command, database = excluded.database,
      active = job.active AND excluded.active
    RETURNING jobid $$;
CREATE FUNCTION cron.schedule(job_name text, schedule text, command text) RETURNS bigint LANGUAGE sql
  SET search_path = pg_catalog, pg_temp AS 'SELECT cron.schedule_in_database($1, $2, $3, current_database())';
CREATE FUNCTION cron.schedule(schedule text, command text) RETURNS bigint LANGUAGE sql STRICT
  SET search_path = pg_catalog, pg_temp AS 'SELECT cron.schedule(NULL, $1, $2)';

CREATE FUNCTION cron.alter_job(job_id bigint, schedule text DEFAULT NULL, command text DEFAULT NULL,
                               database text DEFAULT NULL, username text DEFAULT NULL, active boolean DEFAULT NULL)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM cron.check_job(coalesce($4, j.database), coalesce($5, j.username)) FROM cron.job j
    WHERE jobid = job_id AND num_nonnulls($4, $5) > 0;
  UPDATE cron.job j SET schedule = coalesce($2, j.schedule), command = coalesce($3, j.command),
    database = coalesce($4, j.database), username = coalesce($5, j.username), active = coalesce($6, j.active)
    WHERE jobid = job_id;
  IF NOT FOUND THEN RAISE internal_error USING MESSAGE = 'could not find valid entry for job ' || job_id; END IF;
END $$;

CREATE FUNCTION cron.unschedule(job_id bigint) RETURNS boolean LANGUAGE plpgsql STRICT
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM cron.job WHERE jobid = job_id;
  IF NOT FOUND THEN RAISE internal_error USING MESSAGE = 'could not find valid entry for job ' || job_id; END IF;
  RETURN true;
END $$;
CREATE FUNCTION cron.unschedule(job_name text) RETURNS boolean LANGUAGE plpgsql STRICT
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM cron.job WHERE jobname = job_name AND username = current_user;
  IF NOT FOUND THEN
    RAISE internal_error USING MESSAGE = format('could not find valid entry for job %L', job_name);
  END IF;
  RETURN true;
END $$;
)sql";

}  // namespace

std::span<const BundledExtension> BundledExtensions() {
  static constexpr BundledExtension kAll[] = {
      {"lo", "default_version = 1.1\ncomment = 'removes large objects with their rows'\nrelocatable on\ntrusted on",
       kLoScript},
      {"moddatetime", "default_version = 1.0\ncomment = 'records when a row was last updated'\nrelocatable on",
       kModdatetimeScript},
      {"pg_cron", "default_version = 1.6\ncomment = 'runs statements on a schedule, once in the cluster'", kCronScript},
  };
  return kAll;
}

}  // namespace orrery::sql
