#!/bin/sh
# Stands in for one of Pacemaker's tools, and forwards the call of a resource agent to the node. Agents call such tools in each monitor,
# and Perl starts in a tenth of the time of Node.js, so that is used where it is installed.
directory=${0%/*}
if [ -x /usr/bin/perl ]; then exec /usr/bin/perl "$directory/ask.pl" "${0##*/}" "$@"; fi
exec "${SYSTOLE_JAVASCRIPT:-node}" "$directory/ask.cjs" "${0##*/}" "$@"
