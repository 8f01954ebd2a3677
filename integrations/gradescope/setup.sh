#!/bin/sh
# Gradescope runs this once, when it builds the image. `splitbrain generate gradescope` puts it into the archive.
set -eu
cd /autograder/source
apt-get install -y python3
install -m 755 bin/splitbrain /usr/local/bin
splitbrain --version

# The script of --setup.
test ! -f install.sh || bash install.sh
