<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Systole</short>
  <description>A member of a Systole cluster. UDP carries the messages between members, and TCP lets a new node join.</description>
  <port protocol="udp" port="7405"/>
  <port protocol="tcp" port="7405"/>
</service>
