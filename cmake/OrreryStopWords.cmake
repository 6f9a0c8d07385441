# Text search drops the same stop words as PostgreSQL. The lists are compiled in from its package, so that all nodes
# agree on them and none needs a file at run time.
function(orrery_add_stop_words target)
  find_path(ORRERY_STOP_WORDS_DIR english.stop PATHS /usr/share/postgresql/15/tsearch_data REQUIRED)
  set(lists "")
  foreach(language danish dutch english finnish french german hungarian italian nepali norwegian portuguese russian
      spanish swedish turkish)
    file(READ ${ORRERY_STOP_WORDS_DIR}/${language}.stop words)
    string(APPEND lists "{\"${language}\", R\"(${words})\"},\n")
  endforeach()
  file(CONFIGURE OUTPUT stop_words/orrery_stop_words.inc CONTENT "${lists}" @ONLY)
  target_include_directories(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/stop_words)
endfunction()
