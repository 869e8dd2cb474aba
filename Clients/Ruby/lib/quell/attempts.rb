# frozen_string_literal: true

require "json"

module Quell
  # The requests of one call. Before mail leaves unchecked, the call is repeated on new connections,
  # because one bad connection is no outage. A campaign counts every request with `tag`, so only one
  # attempt at a time has it. The others send `uncounted_tag`, which is not counted.
  class Attempts
    REPEATS = 3

    # `undecided` is true after `unknown` or 503, and `spent` once there is no reason to repeat it.
    # `reused` is true while it has an earlier call's connection. `http` is set after a response.
    Attempt = Struct.new(:endpoint, :repeat, :address, :status, :counts, :undecided, :spent, :ended,
                         :reused, :reconnected, :http)

    attr_reader :all

    def initialize(endpoints, body, decides)
      @all = endpoints.map { Attempt.new(_1) }
      @json = JSON.generate(body) if body
      @body = body
      @decides = decides
      @tag = Queue.new << true if decides && body[:tag]
    end

    # The body for an attempt that has connected. If it connects again, a node may have its tag.
    def json_for(attempt)
      attempt.counts = false
      attempt.counts = @tag&.pop(true)
      @json
    rescue ThreadError # Another attempt has the tag.
      JSON.generate(@body.transform_keys(tag: :uncounted_tag).merge(tag_links: true))
    end

    # Returns a further attempt, or nil.
    def repeat
      return if all.count { _1.repeat || _1.reconnected } >= REPEATS

      failed = all.find { worth_repeating?(_1) && _1.endpoint.take_repeat } or return
      failed.spent = true
      failed.endpoint.avoid(failed.address)
      Attempt.new(failed.endpoint, true).tap { all << _1 }
    end

    # A node that is cut off still denies, so a first attempt's deny does not end an outage.
    def note_success(attempt, response)
      attempt.endpoint.end_outage if attempt.repeat || decisions(response).include?("allow")
    end

    def note_failure(attempt, response)
      attempt.ended = true
      found = decisions(response)
      refused = (300...500).cover?(attempt.status)
      attempt.undecided = attempt.status == 503 || found.include?("unknown")
      refused ? attempt.spent = true : attempt.endpoint.avoid(attempt.address)
      # A gateway can return 500, 502 or 504 for a request that a node has counted.
      @tag << true if attempt.counts && (refused || attempt.undecided) && !found.include?("allow")
    end

    def note_outage = all.each { _1.endpoint.note_failure(_1.repeat) }

    # Keeps only the winner's connection: a balancer may hold the others on a node that is cut off.
    def release(winner)
      all.select(&:http).each do |one|
        one.equal?(winner) ? one.endpoint.idle.keep(one.http, one.address) : one.http.finish
      end
    end

    private

    def decisions(response)
      return [] unless @decides && (response in { results: Array => results })

      results.grep(Hash).map { _1[:decision] }
    end

    def worth_repeating?(attempt)
      return false if attempt.spent

      # Repeats must not pile up on a node that is slow or accepts no connection.
      count = all.count do |one|
        one.endpoint == attempt.endpoint && !one.reused && !(one.ended && one.address)
      end
      attempt.undecided || count < [2, attempt.endpoint.address_count].max
    end
  end
end
