# frozen_string_literal: true

require "net/http"
require "socket"
require_relative "idle_connections"
require_relative "race"

module Quell
  # One URL, behind which there may be several addresses and nodes. It makes connections, and
  # remembers what has failed.
  class Endpoint
    # How long to wait for one address of a name before also trying the next, as in RFC 8305.
    DIAL_SECONDS = 0.25
    # The time between two repeats during an outage.
    REPEAT_SECONDS = 1
    # How long an outage is remembered after the last call that failed.
    OUTAGE_SECONDS = 5

    attr_reader :url, :address_count, :idle
    attr_accessor :resting_until

    def initialize(url, tls)
      @url = url
      @tls = tls
      @idle = IdleConnections.new
      @resting_until = @address_count = @down_until = @repeats_at = 0
      @avoided = [] # Addresses that have failed, the most recent one last.
    end

    # Returns a started Net::HTTP, and its address. Alone, it would wait for the first address.
    def connect(seconds)
      found = addresses
      return [start(found.first), found.first] if found.size < 2

      error = Timeout::Error.new("timed out")
      race = Race.new(found, seconds, [DIAL_SECONDS, seconds / 4.0].min) do |address|
        start(address)
      rescue StandardError => e
        e
      end
      race.each do |address, result|
        next error = result if result.is_a?(Exception)

        found.take_while { _1 != address }.each { avoid(_1) }
        return [result, address]
      end
      raise error
    end

    # Makes new connections try this address last.
    def avoid(address)
      @avoided = @avoided - [address] + [address] if address
    end

    # During an outage, true at most once a second.
    def take_repeat
      return false if now < [@down_until, @repeats_at].min

      @repeats_at = now + REPEAT_SECONDS
      true
    end

    # An outage begins with a call whose repeats have all failed.
    def note_failure(repeated)
      @down_until = now + OUTAGE_SECONDS if repeated || now < @down_until
      @repeats_at = now + REPEAT_SECONDS if repeated
    end

    def end_outage = (@down_until = 0)

    private

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

    # Without addresses, Net::HTTP reports the failed lookup, or a test's stub handles the request.
    def addresses
      found = Addrinfo.getaddrinfo(url.hostname, nil, nil, :STREAM).map(&:ip_address).uniq
      @address_count = found.size
      @avoided &= found
      (found - @avoided) | @avoided
    rescue SocketError
      []
    end

    def start(ipaddr)
      Net::HTTP.start(url.hostname, url.port, nil, use_ssl: url.scheme == "https", ipaddr:, **@tls)
    end
  end
end
