# frozen_string_literal: true

module Quell
  # Runs one block for several nodes, each in its own thread, under one deadline. A node starts when
  # another has finished, or has been silent for a fraction of the time.
  class Race
    def initialize(nodes, seconds, &request)
      @waiting = nodes.dup
      @request = request
      @deadline = now + seconds
      # Even the last node gets two such fractions before the deadline.
      @patience = seconds.fdiv(nodes.size + 1)
      @running = {}.compare_by_identity
      @finished = []
      @lock = Mutex.new
      @arrival = ConditionVariable.new
    end

    # Yields each node with the block's value as it arrives. Leaving ends the remaining threads.
    def each
      while @waiting.any? || @running.any?
        start(@waiting.shift) if @waiting.any?
        node = wait(@waiting.any? ? [now + @patience, @deadline].min : @deadline)
        break if !node && now >= @deadline

        yield node, @running.delete(node).value if node
      end
    ensure
      @running.each_value(&:kill)
    end

    # The nodes that were called and have not been yielded.
    def unfinished = @running.keys

    private

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

    def start(node)
      @running[node] = Thread.new do
        Thread.current.report_on_exception = false # `value` raises it in the caller.
        @request.call(node)
      ensure
        @lock.synchronize do
          @finished << node
          @arrival.signal
        end
      end
    end

    # Returns a node that has finished, or nil at that time.
    def wait(time)
      @lock.synchronize do
        while @finished.empty? && (left = time - now).positive?
          @arrival.wait(@lock, left)
        end
        @finished.shift
      end
    end
  end
end
