#!/bin/sh
# Gradescope runs this once, when it builds the image. Install the languages that your class uses here.
set -eu
apt-get install -y python3 /autograder/source/splitbrain_*.deb
