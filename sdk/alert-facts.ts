// The fields that alerts (alert.ts) and notices (notice.ts) share.

/** Fields of every alert. In parentheses: the matching variable of a Pacemaker alert agent. */
export interface AlertFacts {
  /** Unique per alert and recipient, and the same in every retry. */
  readonly deliveryId: string;
  /** Sequence number on the sending node, from 1 at each of its starts. (CRM_alert_node_sequence) */
  readonly sequence: number;
  /**
   * Time of the event on the sending node, in milliseconds since 1970. (CRM_alert_timestamp_epoch,
   * CRM_alert_timestamp_usec)
   */
  readonly epochMs: number;
  /** The same time, in the configured `timestamp-format`. (CRM_alert_timestamp) */
  readonly timestamp: string;
  /** The property `cluster-name`, if set. */
  readonly cluster?: string;
  /** Name of the sending node. */
  readonly sender: string;
  /** The recipient's value, if the alert has recipients. (CRM_alert_recipient) */
  readonly recipient?: string;
  /** The event as one human-readable sentence. */
  readonly text: string;
  /**
   * Set if the degradation or failover risk that the alert reports is an expected effect of planned work. If the
   * condition outlasts that work, the alert is sent again without `planned`. (CRM_alert_planned, which Pacemaker does
   * not set)
   */
  readonly planned?: true;
}
