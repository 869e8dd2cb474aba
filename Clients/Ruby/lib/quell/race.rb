# frozen_string_literal: true

module Quell
  # Runs one block for several candidates, each in its own thread, under one deadline. A candidate
  # starts when another has finished, or has been silent for `patience` seconds.
  class Race
    # A race that runs this long after its deadline was held up by the program, not by the nodes.
    LATE_SECONDS = 0.05

    def initialize(candidates, seconds, patience, &request)
      @waiting = candidates.dup
      @request = request
      @deadline = now + seconds
      @spare_seconds = seconds
      @patience = patience
      @running = {}.compare_by_identity
      @overdue_at = {}.compare_by_identity
      @finished = Queue.new # Unlike a Mutex, it also works in a signal handler.
    end

    # Yields each candidate with the block's value as it arrives. Leaving ends the other threads.
    # When all candidates have failed or are overdue, the callback `repeat` may return another.
    def each(repeat = nil)
      while (time = now) < @deadline || (repeat && extend_after_pause(time))
        candidate = @waiting.shift || (repeat&.call if overdue_at <= time)
        start(candidate) if candidate
        break if @running.empty?

        ended = wait(next_start(repeat, time))
        yield ended, @running.delete(ended).value if ended
      end
    ensure
      [*@running.values, *@waiter].each(&:kill)
    end

    # The candidates that were started and have not been yielded.
    def unfinished = @running.keys

    private

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

    # A pause of this process is no outage, so the candidates get their time again, once.
    def extend_after_pause(time)
      return false unless @spare_seconds && time > @deadline + LATE_SECONDS

      @deadline = time + @spare_seconds
      @spare_seconds = nil
      true
    end

    def overdue_at = unfinished.map { @overdue_at[_1] }.max || 0

    def next_start(repeat, time)
      return [now + @patience, @deadline].min if @waiting.any?

      repeat && overdue_at > time ? overdue_at : @deadline
    end

    def start(candidate)
      @overdue_at[candidate] = now + ((@deadline - now) / 3)
      @running[candidate] = Thread.new do
        Thread.current.report_on_exception = false # `value` raises it in the caller.
        @request.call(candidate)
      ensure
        @finished << candidate
      end
    end

    # Returns a candidate that has finished, or nil at that time. Ruby 3.1's Queue has no timeout.
    def wait(time)
      @waiter ||= Thread.new { @finished.pop }
      return unless @waiter.join([time - now, 0].max)

      @waiter.value.tap { @waiter = nil }
    end
  end
end
