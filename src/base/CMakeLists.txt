orrery_library(base LIBS absl::symbolize)
# operator new counts its bytes (work_limits.h).
target_link_options(orrery_base INTERFACE LINKER:--wrap=_Znwm,--wrap=_Znam,--undefined=__wrap__Znwm)
# The counting reads and writes the task's state. Other libraries reach that state only through calls into this one.
target_compile_options(orrery_base PRIVATE -fno-assume-sane-operators-new-delete)
