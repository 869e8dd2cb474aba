# frozen_string_literal: true

module Quell
  # The open connections to one URL that no call is using. Each process has its own, because a fork
  # must neither use nor close those of its parent.
  class IdleConnections
    # Net::HTTP's own limit, and too short for a firewall to forget a connection.
    SECONDS = 2
    # A node accepts 256 connections per worker thread from one IP address.
    MOST = 32
    # Net::HTTP reconnects by itself if the server has closed, and then tries only one address.
    RECONNECT_SECONDS = 0.25

    def initialize
      @owned = [nil, nil] # A process ID and its queue, which threads must see change together.
    end

    # Returns a started Net::HTTP and its address, or nil.
    def take
      while (http, address, since = pop)
        return [http, address] if now - since < SECONDS

        http.finish
      end
    end

    def keep(http, address)
      http.open_timeout = RECONNECT_SECONDS
      http.max_retries = 0 # The caller repeats the request.
      queue.push([http, address, now], true)
    rescue ThreadError # The queue is full.
      http.finish
    end

    def close
      while (entry = pop)
        entry.first.finish
      end
    end

    private

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

    # Unlike a Mutex, a queue also works in a signal handler.
    def queue
      @owned = [Process.pid, SizedQueue.new(MOST)] unless @owned.first == Process.pid
      @owned.last
    end

    def pop
      queue.pop(true)
    rescue ThreadError # The queue is empty.
      nil
    end
  end
end
