#!/bin/sh
# An OCF agent that records its calls, and fails on request. It uses shell builtins only, except to set its promotion score.
#
# /run/lab/journal               a record for each call, except recurring monitors that report nothing new
# /run/lab/NODE/RESOURCE         the state: empty, "started" or "promoted", and "broken" as a second word
# /run/lab/NODE/RESOURCE.ACTION  if not empty, the next such action fails

action=$1
if [ "$action" = meta-data ]; then
  echo '<?xml version="1.0"?>
<resource-agent name="recorder" version="1.0"><version>1.1</version>
<longdesc lang="en">Records its calls.</longdesc><shortdesc lang="en">Recorder</shortdesc>
<parameters>
<parameter name="fixed"><longdesc lang="en">A change restarts.</longdesc><shortdesc lang="en">Fixed</shortdesc><content type="string"/></parameter>
<parameter name="tunable" reloadable="1"><longdesc lang="en">A change reloads.</longdesc><shortdesc lang="en">Tunable</shortdesc><content type="string"/></parameter>
<parameter name="scores"><longdesc lang="en">Promotion scores: n1=10,n2=20.</longdesc><shortdesc lang="en">Scores</shortdesc><content type="string"/></parameter>
</parameters>
<actions>'
  for name in start stop monitor promote demote notify reload-agent migrate_to migrate_from meta-data validate-all; do
    echo "<action name=\"$name\" timeout=\"120s\"/>"
  done
  echo '</actions></resource-agent>'
  exit 0
fi
[ "$action" = validate-all ] && exit 0

read -r node </etc/hostname
resource=${OCF_RESOURCE_INSTANCE%%:*}
file=/run/lab/$node/$resource
role= health= armed= reported=
[ -e "$file" ] && read -r role health <"$file"

# One write, so that the records of concurrent calls do not mix.
finish() {
  record="call $node $resource $action $1
$(export -p)"
  printf '%s\n' "$record" >>/run/lab/journal
  exit "$1"
}

# Waits until the CIB has the score. Otherwise the score would race with the result of the action.
score() {
  [ -n "$OCF_RESKEY_scores" ] || return 0
  wanted=
  if [ "$1" = set ]; then
    wanted=${OCF_RESKEY_scores#*"$node"=}
    wanted=${wanted%%,*}
    crm_attribute --promotion --update "$wanted"
  else
    crm_attribute --promotion --delete
  fi
  tries=0
  while [ "$(crm_attribute --promotion --query --quiet 2>/dev/null)" != "$wanted" ] && [ $((tries += 1)) -lt 100 ]; do
    sleep 0.1
  done
}

if [ "$action" = monitor ]; then
  case "$role $health" in
    "started ") code=0 ;;
    "promoted ") code=8 ;;
    "started broken") code=1 ;;
    "promoted broken") code=9 ;;
    *) code=7 ;;
  esac
  if [ "${OCF_RESKEY_CRM_meta_interval:-0}" = 0 ]; then
    action=probe
    [ -z "$role" ] || score set
    finish $code
  fi
  [ -e "$file.reported" ] && read -r reported <"$file.reported"
  [ "$reported" = "$OCF_RESKEY_CRM_meta_interval $code" ] && exit $code
  echo "$OCF_RESKEY_CRM_meta_interval $code" >"$file.reported"
  finish $code
fi

[ "$action" = notify ] && finish 0
: >"$file.reported"
[ -e "$file.$action" ] && read -r armed <"$file.$action"
if [ -n "$armed" ]; then
  : >"$file.$action"
  finish 1
fi

case $action in
  start | migrate_from)
    echo started >"$file"
    score set
    ;;
  stop | migrate_to)
    : >"$file"
    score delete
    ;;
  promote)
    [ -n "$role" ] || finish 7
    echo promoted >"$file"
    ;;
  demote) [ -z "$role" ] || echo started >"$file" ;;
  reload-agent) ;;
  *) finish 3 ;;
esac
finish 0
