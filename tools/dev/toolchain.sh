# Provides the compiler, CMake and Node.js, of which Debian 12's versions are too old. Sourced by lib.sh.
TOOLCHAIN=${XDG_CACHE_HOME:-$HOME/.cache}/orrery/toolchain
[[ $PATH == "$TOOLCHAIN/bin:"* ]] || PATH=$TOOLCHAIN/bin:$PATH

# has_version MINIMUM COMMAND…: whether the first number that the command prints is at least MINIMUM.
has_version() {
  local found
  found=$("${@:2}" 2>/dev/null | grep -oE '[0-9]+([.][0-9]+)*' | sed -n 1p) || return 1
  printf '%s\n' "$1" "$found" | sort --version-sort --check=quiet
}

# install_tool NAME PACKAGE: each tool has its own prefix, so that the compiler does not find the others' libraries.
install_tool() {
  command -v micromamba >/dev/null ||
    die "$1 or later is required. Put it on the PATH, or install micromamba, with which ./dev gets it from conda-forge."
  say "Installing $1 from conda-forge in $TOOLCHAIN"
  mkdir -p "$TOOLCHAIN/bin"
  micromamba create -q -y -p "$TOOLCHAIN/${2%%[_=]*}" -c conda-forge "$2" >&2 || die "installing $1 failed"
}

install_gcc() {
  local machine program
  machine=$(uname -m)
  install_tool "GCC 16" "gxx_impl_linux-${machine/x86_64/64}=16"
  # The programs must link Debian's libraries, and must not look for any in the compiler's directory when they start.
  micromamba remove -q -y --force -p "$TOOLCHAIN/gxx" libzlib zstd >&2 || die "installing GCC 16 failed"
  sed -i "s|-rpath $TOOLCHAIN/gxx/lib||" "$TOOLCHAIN"/gxx/lib/gcc/*/*/specs
  for program in gcc g++; do
    printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' "$TOOLCHAIN/gxx/bin/$machine-conda-linux-gnu-$program" \
      >"$TOOLCHAIN/bin/$program"
    chmod +x "$TOOLCHAIN/bin/$program"
  done
}

ensure_toolchain() {
  has_version 16 g++ -dumpversion || install_gcc
  if ! has_version 4.4 cmake --version; then
    install_tool "CMake 4.4" cmake=4.4
    ln -sf "$TOOLCHAIN"/cmake/bin/{cmake,ctest} "$TOOLCHAIN/bin/"
  fi
  if ! has_version 26 node --version; then
    install_tool "Node.js 26" nodejs=26
    ln -sf "$TOOLCHAIN"/nodejs/bin/{node,npm,npx} "$TOOLCHAIN/bin/"
  fi
  hash -r
}
