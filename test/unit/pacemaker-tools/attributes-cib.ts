// A CIB with attributes, tickets and date rules, for the tools that read and write them.

export const ATTRIBUTES_CIB = `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o1" name="stonith-enabled" value="false"/><nvpair id="o2" name="twice" value="a"/><nvpair id="o4" name="count" value="5"/></cluster_property_set><cluster_property_set id="more"><nvpair id="o3" name="twice" value="b"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"><instance_attributes id="nodes-1"><nvpair id="a1" name="place" value="left"/><nvpair id="a2" name="plate" value="7"/></instance_attributes><utilization id="u1"><nvpair id="u11" name="cpu" value="4"/></utilization></node><node id="2" uname="n2"/></nodes>
<resources><primitive id="r" class="ocf" provider="pacemaker" type="Dummy"/><primitive id="far" class="ocf" provider="pacemaker" type="remote"/></resources><constraints><rsc_ticket id="tc" rsc="r" ticket="tA" loss-policy="stop"/><rsc_ticket id="tc2" rsc="r" ticket="tC"/>
<rsc_location id="l1" rsc="r"><rule id="lt" score="1"><date_expression id="e1" operation="lt" end="2020-01-01"/></rule></rsc_location>
<rsc_location id="l2" rsc="r"><rule id="gt" score="1"><date_expression id="e2" operation="gt" start="2090-01-01"/></rule></rsc_location>
<rsc_location id="l3" rsc="r"><rule id="range" score="1"><date_expression id="e3" operation="in_range" start="2020-01-01"><duration id="d" years="2"/></date_expression></rule></rsc_location>
<rsc_location id="l4" rsc="r"><rule id="spec" score="1"><date_expression id="e4" operation="date_spec"><date_spec id="s" years="2021-2022" months="3-4"/></date_expression></rule></rsc_location>
<rsc_location id="l5" rsc="r"><rule id="hours" score="1"><date_expression id="e5" operation="date_spec"><date_spec id="s2" hours="1-4"/></date_expression></rule></rsc_location>
<rsc_location id="l6" rsc="r"><rule id="attr" score="1"><expression id="e6" attribute="a" operation="defined"/></rule></rsc_location>
<rsc_location id="l7" rsc="r"><rule id="two" score="1"><date_expression id="e7" operation="gt" start="2020-01-01"/><date_expression id="e8" operation="lt" end="2090-01-01"/></rule></rsc_location>
</constraints></configuration>
<status><node_state id="1" uname="n1" crmd="online" in_ccm="true" join="member" expected="member"><transient_attributes id="1"><instance_attributes id="status-1"><nvpair id="t1" name="master-db" value="10"/></instance_attributes></transient_attributes></node_state><node_state id="2" uname="n2" crmd="online" in_ccm="true" join="member" expected="member"/><tickets><ticket_state id="tA" granted="true" last-granted="1700000000" owner="1"/><ticket_state id="tB" granted="false" standby="true"/></tickets></status></cib>
`;
