#!/usr/bin/env bash
# A Debian package of what `cmake --install` installs, with the service around it (packaging/), or a tarball.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
PRESET=${ORRERY_PRESET:-release} output="" key="" tarball=""
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) cat <<TXT
usage: ./dev package [--tarball] [--preset PRESET] [--output FILE] [--sign-key FILE]
Builds a Debian package, for Debian 12 and 13, and prints its name: build/PRESET/orrery_VERSION_ARCHITECTURE.deb.
With --tarball, builds a .tar.gz for any Linux instead, which includes all libraries and the time zones.
Also writes its bill of materials (.cdx.json) and the checksums of both (.sha256). With an EC or RSA private key in PEM
format, signs the checksums (.sha256.sig).
The default preset is release. The dev preset compiles faster but produces slower programs.
TXT
      exit 0 ;;
    --preset) need_value "$@"; PRESET=$2; shift 2 ;;
    --tarball) tarball=yes; shift ;;
    --sign-key) need_value "$@"; key=$2; shift 2 ;;
    --output) need_value "$@"; output=$2; shift 2 ;;
    *) die "unknown option '$1' (try ./dev package --help)" ;;
  esac
done
[ -z "$key" ] || openssl dgst -sha256 -sign "$key" </dev/null >/dev/null || die "cannot sign with $key"
if [ -z "${ORRERY_BIN:-}" ]; then
  ensure_packages dpkg binutils
  build "$PRESET" dbserver dbctl
fi
built=$(cd "${ORRERY_BIN:-$ROOT/build/$PRESET/bin}/.." && pwd)

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
tree=$stage/tree
cmake --install "$built" --prefix "$tree/usr" --strip >/dev/null

version=$(sed -n 's/^project(orrery VERSION \([0-9.]*\).*/\1/p' "$ROOT/CMakeLists.txt")
# Later commits are later versions.
version+=$(git -C "$ROOT" log -1 --format=+%cd.%h --abbrev=12 --date=format:%Y%m%d%H%M 2>/dev/null || true)
architecture=$(dpkg --print-architecture)

packaging=$ROOT/packaging
system_libraries=/usr/lib/$(gcc -print-multiarch)

# Adds all that the Debian package takes from the system. libcurl and libpq are loaded when they are first used.
add_system_files() {
  local usr=$tree/usr late=("$system_libraries"/{libcurl.so.4,libpq.so.5}) needed
  mv "$usr/bin" "$usr/libexec"
  needed=$(ldd "$usr"/libexec/* "${late[@]}")
  awk '$2 == "=>" { print $3 }' <<<"$needed" | grep -vF "$tree" | sort -u | xargs cp -L -t "$usr/lib/orrery" "${late[@]}"
  install -D "$(awk '$1 ~ /^\/.*\/ld-linux/ { print $1; exit }' <<<"$needed")" "$usr/bin/orrery-loader"
  gcc -static -Os -s -Wall -Wextra -Werror -o "$usr/bin/dbserver" "$packaging/tarball/launcher.c"
  cp "$usr/bin/dbserver" "$usr/bin/dbctl"
  mkdir "$usr/libexec/loaders" "$usr/lib/locale"
  for program in dbserver dbctl; do ln -s ../../bin/orrery-loader "$usr/libexec/loaders/$program"; done
  cp -a "$system_libraries/gconv" "$system_libraries/ossl-modules" "$usr/lib/"
  cp -aL /usr/lib/locale/C.utf8 "$usr/lib/locale/"
  cp -a /usr/share/zoneinfo "$usr/share/"
  rm -rf "$usr"/share/zoneinfo/{localtime,posix,right}
}
[ -z "$tarball" ] || add_system_files

# The libraries that come along bring their licenses, and so do those inside the programs.
documents=$tree/usr/share/doc/orrery
install -d "$documents/libraries"
owners=$(cd "$tree/usr/lib/orrery" && printf "*${system_libraries#/usr}/%s\n" *.so* | grep -vF libstdc++ |
  xargs dpkg-query -S 2>/dev/null | cut -d: -f1 | sort -u)
owners+=" $("$ROOT/tools/dev/linked_packages.sh") ${tarball:+tzdata}"
for owner in $owners; do
  gzip -9nc "/usr/share/doc/$owner/copyright" >"$documents/libraries/$owner.gz"
done
# The compiler's libstdc++ has the same license as Debian's.
gzip -9nc /usr/share/doc/libstdc++6/copyright >"$documents/libraries/libstdc++.gz"
"$ROOT/tools/dev/rocksdb.sh" licenses | gzip -9n >"$documents/libraries/rocksdb.gz"
"$ROOT/tools/dev/pg_query.sh" licenses | gzip -9n >"$documents/libraries/libpg_query.gz"
install -m 644 "$packaging/debian/copyright" "$documents/copyright"
"$ROOT/tools/dev/sbom.py" "$version" $owners >"$documents/sbom.cdx.json"

write_debian_package() {
  install -D -m 644 "$packaging/dbserver.conf" "$tree/usr/share/orrery/dbserver.conf"  # postinst copies it
  install -d "$tree/etc/orrery"
  install -D -m 644 "$packaging/systemd/orrery.service" "$tree/lib/systemd/system/orrery.service"
  install -D -m 644 "$packaging/systemd/orrery.sysusers" "$tree/usr/lib/sysusers.d/orrery.conf"

  rm -f "$documents/LICENSE"
  printf 'orrery (%s) unstable; urgency=medium\n\n  * Built from the source; git has the changes.\n\n -- %s  %s\n' "$version" \
    "$(sed -n 's/^Maintainer: //p' "$packaging/debian/control")" "$(date -R)" | gzip -9n >"$documents/changelog.gz"

  control=$tree/DEBIAN
  install -d "$control"
  for script in postinst prerm postrm; do install -m 755 "$packaging/debian/$script" "$control/$script"; done
  install -m 644 "$packaging/debian/templates" "$control/templates"
  (cd "$tree" && find usr lib -type f -print0 | sort -z | xargs -0 md5sum) >"$control/md5sums"
  sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$architecture/" \
    -e "s/@SIZE@/$(du -sk --exclude=DEBIAN "$tree" | cut -f1)/" "$packaging/debian/control" >"$control/control"
  find "$tree" -type d -exec chmod 755 {} +

  output=${output:-$built/orrery_${version}_$architecture.deb}
  # Compressing takes longest: quickly for who tries things out.
  compression=(-Zxz -z6)
  [ "$PRESET" = release ] || compression=(-Zgzip -z1)
  dpkg-deb --root-owner-group "${compression[@]}" --build "$tree" "$output" >&2
}

write_tarball() {
  output=${output:-$built/orrery-$version-linux-$(uname -m).tar.gz}
  local level=9
  [ "$PRESET" = release ] || level=1
  tar -C "$tree" --owner=0 --group=0 --mode=go=u-w --transform='s/^usr/orrery/S' -c usr | gzip -n "-$level" >"$output"
}

if [ -n "$tarball" ]; then write_tarball; else write_debian_package; fi
cp "$documents/sbom.cdx.json" "$output.cdx.json"
(cd "$(dirname "$output")" && sha256sum -- "${output##*/}" "${output##*/}.cdx.json") >"$output.sha256"
rm -f "$output.sha256.sig"
[ -z "$key" ] || openssl dgst -sha256 -sign "$key" -out "$output.sha256.sig" "$output.sha256"
echo "$output"
