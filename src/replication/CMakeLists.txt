orrery_library(replication
  DEPS services feeds backup sql_session sql_pgwire)
