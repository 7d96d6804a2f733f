#!/bin/sh
# A fence agent that records each fence, and waits until the lab has cut the power. /run/lab/NODE.off exists while the fence holds.

action= target=
while IFS='=' read -r name value || [ -n "$name" ]; do
  case $name in
    action) action=$value ;;
    plug | port) target=$value ;;
  esac
done
[ "$1" = -o ] && action=$2

case $action in
  metadata)
    echo '<?xml version="1.0"?>
<resource-agent name="fence_recorder" shortdesc="Records fences"><longdesc>Records fences.</longdesc><parameters>
<parameter name="action"><content type="string"/></parameter>
<parameter name="plug"><content type="string"/></parameter>
</parameters><actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/><action name="metadata"/></actions></resource-agent>'
    ;;
  off | reboot)
    echo "call $target fence $action 0" >>/run/lab/journal
    : >"/run/lab/$target.cut"
    until [ -e "/run/lab/$target.off" ]; do sleep 0.1; done
    ;;
  status)
    if [ -e "/run/lab/$target.off" ]; then
      echo "Status: OFF"
      exit 2
    fi
    echo "Status: ON"
    ;;
esac
exit 0
