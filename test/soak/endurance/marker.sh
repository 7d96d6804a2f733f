#!/bin/sh
# The OCF agent of the endurance campaign. Its service is a file, which a reboot makes invisible.

read -r boot </proc/sys/kernel/random/boot_id
marker=$OCF_RESKEY_folder/$OCF_RESOURCE_INSTANCE.$boot

case $1 in
start) : >"$marker" ;;
stop) rm -f "$marker" ;;
monitor) [ -e "$marker" ] || exit 7 ;;
validate-all) ;;
meta-data)
  echo '<resource-agent name="marker"><version>1.1</version><parameters>
<parameter name="folder" required="1"><content type="string"/></parameter></parameters><actions/></resource-agent>'
  ;;
*) exit 3 ;;
esac
