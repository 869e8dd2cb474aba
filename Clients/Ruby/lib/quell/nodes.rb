# frozen_string_literal: true

require "json"
require "net/http"
require "openssl"
require "timeout"
require_relative "race"

module Quell
  # Sends a request to the nodes until one gives a usable response. The next node is called when one
  # fails or is slow, because a frozen process accepts connections and never responds. A slow node
  # keeps the whole deadline.
  class Nodes
    # For this long, a node that failed is tried last, and a timeout of all nodes is remembered.
    REST_SECONDS = 5
    FAILURES = [Error, SystemCallError, IOError, SocketError, Timeout::Error, JSON::ParserError,
                OpenSSL::SSL::SSLError, Net::HTTPBadResponse, Net::HTTPHeaderSyntaxError].freeze

    def initialize(urls, key, tls)
      @urls = Array(urls).join(" ").scan(/[^\s,]+/).map { |url| URI(url.chomp("/")) }
      unless @urls.any? && @urls.all?(URI::HTTP)
        raise ArgumentError, "pass `nodes` or set QUELL_NODES, with http:// or https:// URLs"
      end
      raise ArgumentError, "pass `key` or set QUELL_KEY" unless /\A[!-~]+\z/.match?(key&.strip)

      @headers = { "Authorization" => "Bearer #{key.strip}", "Content-Type" => "application/json" }
      @tls = tls
      @resting_until = @urls.to_h { |url| [url, 0] }
      @stalled_until = 0
    end

    # Returns what the block makes of a response. If it raises Unavailable, the next node is tried.
    def post(path, body, seconds, headers = {}, method: "POST")
      json = JSON.generate(body.compact) unless method == "GET"
      urls = @urls.shuffle.partition { |url| @resting_until[url] < now }.flatten
      race = Race.new(urls, seconds) do |url|
        attempt { exchange(url, method, path, json, headers) }
      end
      failures = {}
      race.each do |url, response|
        result = response.is_a?(Exception) ? response : attempt { yield response }
        unless result.is_a?(Exception)
          @stalled_until = 0
          return result
        end
        # Another node may lack the newer opt-out, and report that the recipient has signed up.
        raise result if result.is_a?(Conflict)

        failures[url] = result
        rest(url) unless result.is_a?(Refused)
      end
      raise combined(failures.merge(race.unfinished.to_h { [_1, Timeout::Error.new("timed out")] }))
    ensure
      race&.unfinished&.each { |url| rest(url) }
    end

    def stalled? = now < @stalled_until

    # Keeps the API key out of logs.
    def inspect = "#<Quell::Nodes>"

    private

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

    def rest(url)
      @resting_until[url] = now + REST_SECONDS
    end

    # Returns the block's value, or the failure that it raised.
    def attempt
      yield
    rescue *FAILURES => e
      e
    end

    # A refusal must come from every node that responded: one node may not know a new topic yet.
    def combined(failures)
      text = failures.map { |url, error| "#{url.host}:#{url.port}: #{error.message}" }.join("; ")
      errors = failures.values
      refused = errors.any?(Refused)
      return Refused.new(text) if refused && errors.none? { _1.instance_of?(Unavailable) }

      @stalled_until = now + REST_SECONDS if errors.any?(Timeout::Error)
      (refused || errors.any?(Rejected) ? Rejected : Unavailable).new(text)
    end

    def exchange(url, method, path, json, headers)
      options = { use_ssl: url.scheme == "https", **@tls }
      response = Net::HTTP.start(url.hostname, url.port, nil, **options) do |to|
        to.send_request(method, url.path + path, json, @headers.merge(headers))
      end
      status = response.code.to_i
      return JSON.parse(response.body, symbolize_names: true) if status == 200

      cause = detail(response.body)
      text = "status #{status} #{cause}".strip
      raise Unavailable, text if status >= 500 || [408, 429].include?(status)
      raise Conflict, text if status == 409 && cause && method == "PUT"

      # A 404 without a node's problem document comes from a proxy that has no route.
      raise(status == 404 && !cause ? Rejected : Refused, text)
    end

    def detail(body)
      JSON.parse(body.to_s).then { |problem| problem["detail"] if problem.is_a?(Hash) }
    rescue JSON::ParserError
      nil
    end
  end
end
