// The meanings of the fields that have one meaning in all routes, and of errors. Meanings.swift
// explains the format.

extension Meanings {
    static let common: String = """
        *
          tenant: The name of the tenant.
          stream: The name of the stream.
          topic: The name of the topic.
          address: The recipient's email address.
          recipient, person: The recipient hash. `POST /v1/people` returns the hashes of your
            addresses.
          ref: Your external ID for the recipient.
          node: The name of the node that responded.
          node_id: The ID of the node.
          zone: The zone in which the node runs.
          region: The region in which the node runs.
          next: Pass this value as `after` to get the next page. It is null on the last page.
          class: The class of the stream.
          statement: The signed statement. `GET /v1/proof` returns the keys that verify it.
          freshness: This is `current` if the node has every write that was durable when the request
            arrived. It is `restored` while the node waits for `quell recover accept`, so recent
            opt-outs may be missing.
          rtt_ms: The round-trip time to the node in milliseconds, or null if it is unknown.

        Path
          token: The token of the link.
          name: The name of the function.
          path: The rest of the path, which the function sees.

        Problem
          type: This is always `about:blank`.
          title: The standard phrase of the HTTP status.
          status: The HTTP status.
          detail: An explanation for people. Its wording can change in any release, so compare
            `code` instead.
          ids: The write IDs of the record, if a consent was refused because it lacks `observed`.
        """
}
