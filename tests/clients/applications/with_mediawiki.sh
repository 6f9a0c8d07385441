#!/bin/bash
# Debian's MediaWiki: installs and updates a wiki, edits, moves and deletes pages, runs its jobs, and searches.
set -euo pipefail
port=$1
home=$(mktemp -d)
trap 'rm -rf "$home"' EXIT
export MW_CONFIG_FILE=$home/LocalSettings.php
wiki() { php "/usr/share/mediawiki/maintenance/$1.php" "${@:2}"; }
quietly() { wiki "$@" >"$home/log" 2>&1 || { cat "$home/log"; return 1; }; }
search() {
  wiki eval <<END
\$engine = MediaWiki\MediaWikiServices::getInstance()->newSearchEngine();
foreach (\$engine->search$1('$2') as \$found) echo '$2: ', \$found->getTitle(), "\n";
END
}

quietly install --dbtype postgres --dbserver 127.0.0.1 --dbport "$port" --dbname postgres --dbuser postgres \
  --dbpass unused --installdbuser postgres --installdbpass unused --server http://127.0.0.1 --confpath "$home" \
  --pass 'a long test password' Harbours Admin
quietly update --quick --skip-external-dependencies
echo 'Ships winter in the [[Old harbour]]. [[Category:Sea]]' | wiki edit Ships
echo 'The harbour has two lighthouses and a ship. [[Category:Sea]]' | wiki edit 'Old harbour'
echo 'Ships are sailing to the [[Old harbour]]. [[Category:Sea]]' | wiki edit Ships
echo 'A lighthouse.' | wiki edit Draft
echo 'Old harbour|North harbour' | quietly moveBatch --noredirects
echo Draft | quietly deleteBatch
quietly runJobs
wiki getText Ships
search Text sail | grep Ships
search Text 'lighthouse ship' | grep 'North harbour'
search Text winter
search Title harbours
psql -XAtq -h 127.0.0.1 -p "$port" -U postgres -c 'SELECT cat_title, cat_pages FROM mediawiki.category' \
  -c 'SET client_min_messages = error' -c 'DROP SCHEMA mediawiki CASCADE'
