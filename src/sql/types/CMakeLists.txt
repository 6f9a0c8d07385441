# PostgreSQL's headers: for its tables of Unicode alone (compatibility_form.cc). crypt: for the function of that name.
# The stemmer is static, because stored lexemes must not change with the libraries of a machine.
orrery_library(sql_types DEPS base LIBS ICU::i18n ICU::uc OpenSSL::Crypto PostgreSQL::server_headers crypt
  EXPAT::EXPAT LibXml2::LibXml2 libstemmer.a z)
include(OrreryStopWords)
orrery_add_stop_words(orrery_sql_types)
