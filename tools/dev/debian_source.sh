# Downloads a source tarball from Debian's archive. Sourced by the scripts that compile a library for all checkouts.

# lock_and_download TARBALL CHECKSUM POOL_DIRECTORY: provides the file TARBALL, and locks its directory until the script
# ends. apt's helper applies the system's proxy settings, and needs no package lists.
lock_and_download() {
  local tarball=$1 checksum=$2 path=$3/${1##*/} mirror
  mkdir -p "${tarball%/*}"
  exec {lock}>"$tarball.lock"
  flock "$lock"
  sha256sum --check --status <<<"$checksum  $tarball" 2>/dev/null && return 0
  # shellcheck disable=SC2016  # apt expands this
  for mirror in $(apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE)' |
    awk '$2 ~ /^(bookworm|(old)*stable)$/ {print $1}' | sort -u); do
    rm -f "$tarball"
    /usr/lib/apt/apt-helper -qq -o "APT::Sandbox::User=$(id -un)" download-file "$mirror$path" "$tarball" \
      "SHA256:$checksum" >&2 && return 0
  done
  echo "error: could not get ${tarball##*/} from the Debian 12 mirrors in apt's sources." \
    "Download $path (SHA-256 $checksum) from any Debian mirror to ${tarball%/*}, and build again." >&2
  exit 1
}

# The part of a cached library's name that says which compiler has made it.
compiler_id() { echo "$(uname -m)-gcc$(gcc -dumpversion)"; }
