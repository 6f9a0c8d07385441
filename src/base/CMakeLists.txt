orrery_library(base LIBS absl::symbolize)
# operator new counts its bytes (work_limits.h).
target_link_options(orrery_base INTERFACE LINKER:--wrap=_Znwm,--wrap=_Znam,--undefined=__wrap__Znwm)
