# frozen_string_literal: true

require "digest"

module Quell
  module Mailer
    # The copies that the running job has delivered in all its attempts, as hashes.
    class Progress
      attr_reader :id, :sent
      # The error with which Quell has stopped each message of `deliver_later`.
      attr_reader :unsent

      def self.current = Thread.current[:quell_progress]

      # `action` names the mailer and action of `deliver_later`, and is nil in any other job.
      # The block returns the number of the job's current step.
      def initialize(id, sent, action, &step)
        @step = step
        @id = id
        @sent = sent.dup
        @earlier = sent.tally
        @unsent = {}.compare_by_identity
        @action = action
      end

      # True for `deliver_later`, whose message is the same even if a retry renders other text.
      def delivery_job? = !@action.nil?

      # False for a further message that the job sends, such as an observer's copy.
      def queued_for?(mail) = delivery_job? && mail.quell_origins&.first == @action

      def as_current
        outer = Progress.current
        Thread.current[:quell_progress] = self
        yield
      ensure
        Thread.current[:quell_progress] = outer
      end

      def record(message, address) = sent << key(message, address)

      # Each earlier copy counts once, because a job may send one message twice on purpose.
      def take_earlier(message, address)
        key = key(message, address)
        @earlier.key?(key) && (@earlier[key] -= 1) >= 0
      end

      private

      # A completed step is not repeated, so the same message in a later step is a new one.
      def key(message, address)
        Digest::SHA256.hexdigest("#{message}#{address}#{@step.call.nonzero?}")[0, 20]
      end
    end
  end
end
