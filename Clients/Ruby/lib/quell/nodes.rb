# frozen_string_literal: true

require "json"
require "net/http"
require "openssl"
require "timeout"
require_relative "attempts"
require_relative "endpoint"
require_relative "race"

module Quell
  # Sends a request to the nodes until one gives a usable response. The next node is called when one
  # fails or is slow, because a frozen process accepts connections and never responds. A slow node
  # keeps the whole deadline.
  class Nodes
    # For this long, a node that failed is tried last, and a timeout of all nodes is remembered.
    REST_SECONDS = 5
    CHECKS = %w[/v1/check /v1/prepare].freeze
    FAILURES = [Error, SystemCallError, IOError, SocketError, Timeout::Error, JSON::ParserError,
                OpenSSL::SSL::SSLError, Net::HTTPBadResponse, Net::HTTPHeaderSyntaxError].freeze
    # What a request raises on a connection that the server has closed.
    RESETS = [SystemCallError, IOError, OpenSSL::SSL::SSLError, Net::OpenTimeout].freeze

    def initialize(urls, key, tls)
      urls = Array(urls).join(" ").scan(/[^\s,]+/).map { |url| URI(url.chomp("/")) }
      unless urls.any? && urls.all?(URI::HTTP)
        raise ArgumentError, "pass `nodes` or set QUELL_NODES, with http:// or https:// URLs"
      end
      raise ArgumentError, "pass `key` or set QUELL_KEY" unless /\A[!-~]+\z/.match?(key&.strip)

      @headers = { "Authorization" => "Bearer #{key.strip}", "Content-Type" => "application/json" }
      @endpoints = urls.map { Endpoint.new(_1, tls) }
      @stalled_until = 0
    end

    # Returns what the block makes of a response. If it raises Unavailable, the next node is tried.
    # `fails_open` says that mail is sent unchecked if the call fails.
    def post(path, body, seconds, headers = {}, method: "POST", fails_open: false)
      process = Process.pid
      endpoints = @endpoints.shuffle.partition { _1.resting_until < now }.flatten
      attempts = Attempts.new(endpoints, (body.compact unless method == "GET"),
                              CHECKS.include?(path))
      # Even the last node gets two such fractions before the deadline.
      race = Race.new(attempts.all, seconds, seconds.fdiv(endpoints.size + 1)) do |one|
        attempt { exchange(one, seconds, method, path, headers) { attempts.json_for(one) } }
      end
      failures = []
      winner = nil
      repeat = -> { attempts.repeat if failures.none? { |_, error| rejection?(error) } }
      race.each((repeat if fails_open)) do |one, response|
        result = response.is_a?(Exception) ? response : attempt { yield response }
        unless result.is_a?(Exception)
          @stalled_until = 0
          attempts.note_success(one, response)
          winner = one
          return result
        end
        # Another node may lack the newer opt-out, and report that the recipient has signed up.
        raise result if result.is_a?(Conflict)

        attempts.note_failure(one, response)
        failures << [one.endpoint, result]
        rest(one.endpoint) unless result.is_a?(Refused)
      end
      # A signal handler has forked, and the requests belong to the parent. That is no outage.
      raise Rejected, "the process forked during the request" unless process == Process.pid

      attempts.note_outage
      timeouts = race.unfinished.map { [_1.endpoint, Timeout::Error.new("timed out")] }
      raise combined(failures + timeouts)
    ensure
      race&.unfinished&.each do |one|
        rest(one.endpoint)
        one.endpoint.avoid(one.address)
      end
      attempts&.release(winner) if process == Process.pid
    end

    def stalled? = now < @stalled_until

    # Keeps the API key out of logs.
    def inspect = "#<Quell::Nodes>"

    private

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

    def rest(endpoint)
      endpoint.resting_until = now + REST_SECONDS
      endpoint.idle.close
    end

    # Returns the block's value, or the failure that it raised.
    def attempt
      yield
    rescue *FAILURES => e
      e
    end

    # A refusal must come from every node that responded: one node may not know a new topic yet.
    def combined(failures)
      text = failures.map { |one, error| "#{one.url.host}:#{one.url.port}: #{error.message}" }
      text = text.uniq.join("; ")
      errors = failures.map(&:last)
      refused = errors.any?(Refused)
      return Refused.new(text) if refused && errors.none? { _1.instance_of?(Unavailable) }

      @stalled_until = now + REST_SECONDS if errors.any?(Timeout::Error)
      (errors.any? { rejection?(_1) } ? Rejected : Unavailable).new(text)
    end

    def rejection?(error) = error.is_a?(Refused) || error.is_a?(Rejected)

    # The block returns the body, once there is a connection.
    def exchange(one, seconds, method, path, headers)
      response = with_connection(one, seconds) do |http|
        http.send_request(method, one.endpoint.url.path + path, yield, @headers.merge(headers))
      end
      status = one.status = response.code.to_i
      return JSON.parse(response.body, symbolize_names: true) if status == 200

      cause = detail(response.body)
      text = "status #{status} #{cause}".strip
      raise Unavailable, text if status >= 500 || [408, 429].include?(status)
      raise Conflict, text if status == 409 && cause && method == "PUT"

      # A 404 without a node's problem document comes from a proxy that has no route.
      raise(status == 404 && !cause ? Rejected : Refused, text)
    end

    # If an earlier call's connection has been closed, the block runs once more with a new one.
    def with_connection(one, seconds, &)
      kept = one.endpoint.idle.take unless one.repeat
      begin
        return use(one, *kept, &) if (one.reused = !kept.nil?)
      rescue *RESETS
        one.reused = one.address = nil
        one.reconnected = true
        one.endpoint.idle.close
      end
      use(one, *one.endpoint.connect(seconds), &)
    end

    # A request that fails or is killed closes its connection, which may hold half a response.
    def use(one, http, address)
      one.address = address
      yield(http).tap { one.http = http }
    ensure
      http.finish if !one.http && http.started?
    end

    def detail(body)
      JSON.parse(body.to_s).then { |problem| problem["detail"] if problem.is_a?(Hash) }
    rescue JSON::ParserError
      nil
    end
  end
end
