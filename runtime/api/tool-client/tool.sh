#!/bin/sh
# Stands in for one of Pacemaker's tools. The node answers quick calls itself, because agents make them in each monitor. Perl starts in a tenth of the
# time of Node.js, so it forwards them where it is installed.
directory=${0%/*}
program=$directory/../pacemaker-tools.mjs
javascript=$directory/../../bin/node
[ -x "$javascript" ] || javascript=${SYSTOLE_JAVASCRIPT:-node}
# crm_mon_no_validation of ocf-shellfuncs pipes the live CIB into crm_mon, only to change its schema. The node answers that call too.
case ${0##*/}:${OCF_RESOURCE_INSTANCE:+agent}:$CIB_file in crm_mon:agent:/dev/fd/*)
  cib=$(cat "$CIB_file")
  case $cib in
    '<cib '*'validate-with="none"'*) unset CIB_file ;;
    *) printf '%s\n' "$cib" | CIB_file=/dev/stdin "$0" "$@"; exit ;;
  esac
esac
# The node knows neither the caller's CIB variables nor its OCF_ROOT.
other_root=
case " $*" in *" --list-ocf-a"*) other_root=${OCF_ROOT#/usr/lib/ocf} ;; esac
if [ -n "$CIB_file$CIB_shadow$CIB_port$CIB_user$other_root" ]; then exec "$javascript" "$program" "${0##*/}" "$@"; fi
if [ -x /usr/bin/perl ]; then exec /usr/bin/perl "$directory/ask.pl" "$javascript" "$program" "${0##*/}" "$@"; fi
exec "$javascript" "$program" --relay "${0##*/}" "$@"
