# frozen_string_literal: true

require "securerandom"
require_relative "errors"
require_relative "answer"
require_relative "nodes"

# The client for the Quell opt-out service. Bundler loads this file.
module Quell
  autoload :Fake, "quell/fake"
  autoload :Mailer, "quell/mailer"

  # A client for one cluster. Threads and forked processes can share it.
  class Client
    # The most addresses that all routes accept in one request.
    BATCH = 500
    # Several times the longest valid address.
    LONGEST_BYTES = 1000
    # Text that may name a second recipient does not match, and the node reports it as invalid.
    NAME_AND_ADDRESS = /\A(?:"[^"]*"\s*|[^"<>@]*)<([^<>]*)>\z/

    def initialize(nodes: ENV.fetch("QUELL_NODES", nil), key: ENV.fetch("QUELL_KEY", nil),
                   deadline: 5, fresh_for: 60, tls: {})
      @nodes = nodes.respond_to?(:post) ? nodes : Nodes.new(nodes, key, tls)
      @deadline = deadline
      @fresh_for = fresh_for
    end

    # Addresses that no node could decide are in `to_retry`. Raises Refused for a wrong request.
    # With `fails_open`, the client tries new connections before it reports an outage.
    def check(addresses, stream:, topic: nil, tag: nil, uncounted_tag: nil, message: nil,
              attributes: nil, deadline: nil, fails_open: false)
      question = { stream:, topic:, tag:, uncounted_tag:, message:, attributes: }
      decide("/v1/check", addresses, nil, question, deadline, fails_open)
    end

    # Like `check`, and adds the link, headers and return path to each allow.
    def prepare(addresses, stream:, topic: nil, tag: nil, refs: nil, message: nil,
                attributes: nil, deadline: nil, fails_open: false)
      question = { stream:, topic:, tag:, message:, attributes: }
      decide("/v1/prepare", addresses, refs, question, deadline, fails_open)
    end

    # Stops mail to an address, and returns the node's response once the write is durable.
    def suppress(address, stream:, topic: nil, reason: nil, expires: nil, ref: nil,
                 idempotency_key: SecureRandom.uuid)
      body = { address: bare(address), stream:, topic:, reason:, until: expires&.iso8601, ref: }
      headers = { "Idempotency-Key" => idempotency_key }
      @nodes.post("/v1/suppressions", body, @deadline, headers) do |stored|
        next stored if stored in { id: String, durability: String }

        raise Unavailable, "the response does not confirm the write"
      end
    end

    # Which topics of a stream the recipient gets, and the `version` that `set_preferences` needs.
    def preferences(address, stream:)
      query = URI.encode_www_form(address: bare(address), stream:).gsub("+", "%20")
      request_preferences("GET", "/v1/preferences?#{query}", {})
    end

    # Turns topics on or off, and returns the new state, in which a topic may still be stopped.
    # Raises Conflict if the recipient has opted out since `version`.
    def set_preferences(address, stream:, topics:, version: nil, evidence: nil, lift: nil, ref: nil)
      body = { address: bare(address), stream:, topics:, version:, evidence:, lift:, ref: }
      request_preferences("PUT", "/v1/preferences", body)
    end

    # Has Quell count what enforcement would do.
    def observe(addresses, fields, deadline)
      addresses.map { |one| bare(one) }.each_slice(BATCH) do |part|
        @nodes.post("/v1/observe", { **fields, addresses: part }, deadline) do |response|
          raise Unavailable, "the response has no outcomes" unless response in { outcomes: Array }
        end
      end
    end

    # True for a few seconds after a request has timed out.
    def stalled? = @nodes.stalled?

    private

    # An empty address replaces text that would fail the whole request, and is invalid too.
    def bare(address)
      text = address.b.strip.force_encoding("UTF-8")
      return "" unless text.valid_encoding? && text.bytesize <= LONGEST_BYTES

      text[NAME_AND_ADDRESS, 1] || text
    end

    def request_preferences(method, path, body)
      @nodes.post(path, body, @deadline, method:) do |response|
        next response if response in { version: String, topics: Array }

        raise Unavailable, "the response has no preferences"
      end
    end

    def decide(path, addresses, refs, question, deadline, fails_open)
      raise ArgumentError, "pass the addresses as an array" unless addresses.is_a?(Array)
      raise ArgumentError, "pass one ref for each address" if refs && refs.size != addresses.size

      # With an ID, a frequency cap counts the message once even if two nodes get the request.
      question = { **question, topic: question[:topic] || "*",
                               message: question[:message] || SecureRandom.uuid }
      Answers.new(addresses.zip(refs || []).each_slice(BATCH).flat_map do |pairs|
        given, ids = pairs.transpose
        body = { **question, addresses: given.map { |one| bare(one) }, refs: (ids if ids.any?) }
        decide_batch(path, given, body, deadline || @deadline, fails_open)
      end)
    end

    # A node that is cut off still denies, so its decisions are kept while the next one is tried.
    def decide_batch(path, given, body, deadline, fails_open)
      fresh = Time.now..(Time.now + @fresh_for)
      decided = []
      @nodes.post(path, body, deadline, fails_open:) do |response|
        found = read(response, given, body[:addresses], fresh)
        raise Unavailable, "a link is missing" if path == "/v1/prepare" && found.any?(&:lacks_link?)

        decided = found.zip(decided).map { |new, old| old.nil? || old.unknown? ? new : old }
        raise Unavailable, "the node is not up to date" if decided.any?(&:unknown?)

        decided
      end
    rescue Unavailable => e
      given.zip(decided).map do |address, one|
        next one if one && !one.unknown?

        result = { reason: e.message, rejected: e.is_a?(Rejected) }
        Answer.new(address, result, fresh, one&.stream_class)
      end
    end

    def read(response, given, asked, fresh)
      response => { results: Array => results }
      unless results.all?(Hash) && results.map { |one| one[:address] } == asked
        raise Unavailable, "the response is for other addresses"
      end

      given.zip(results).map { |address, one| Answer.new(address, one, fresh, response[:class]) }
    rescue NoMatchingPatternError, ArgumentError, TypeError
      raise Unavailable, "the response is malformed"
    end
  end
end
