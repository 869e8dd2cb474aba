# frozen_string_literal: true

require_relative "nodes"

module Quell
  # Nodes for the preferences API: a path with a query is read with GET, and any other gets a PUT.
  class PreferenceNodes < Nodes
    private

    # A 409 is a response, because a node that lacks the newer opt-out must not be tried next.
    def exchange(url, path, json, headers)
      request = path.include?("?") ? ["GET", url.path + path, nil] : ["PUT", url.path + path, json]
      options = { use_ssl: url.scheme == "https", **@tls }
      response = Net::HTTP.start(url.hostname, url.port, nil, **options) do |to|
        to.send_request(*request, @headers.merge(headers))
      end
      status = response.code.to_i
      return JSON.parse(response.body, symbolize_names: true) if status == 200

      cause = detail(response.body)
      return { conflict: cause } if status == 409 && cause

      temporary = !cause || status >= 500 || [408, 429].include?(status)
      raise temporary ? Unavailable : Refused, "status #{status} #{cause}".strip
    end
  end
end
