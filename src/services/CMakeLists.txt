orrery_library(services
  DEPS runtime observability kv_client jobs sql_catalog sql_session)
