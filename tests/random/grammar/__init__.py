"""What the random SQL generator knows of SQL. docs/tests/random_sql.md says how a feature joins."""
