#!/bin/sh
# Gradescope runs this once, when it builds the image. Install the languages of your class here.
set -eu
apt-get install -y python3 /autograder/source/splitbrain_*.deb
