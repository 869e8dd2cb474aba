# frozen_string_literal: true

require "English"

module Quell
  module Mailer
    # Stores the delivered copies in a failed job's own data, and retries `deliver_later`.
    module Job
      # The pauses double up to an hour, so that these attempts span about three days.
      ATTEMPTS = 84
      LONGEST_PAUSE_SECONDS = 3600
      DELIVERY_JOBS = %w[ActionMailer::MailDeliveryJob ActionMailer::DeliveryJob].freeze

      def self.prepended(base)
        base.around_perform(:quell_track, prepend: true)
      end

      def serialize
        sent = quell_resuming? ? @quell_progress.sent.dup : @quell_sent
        sent&.any? ? super.merge("quell_sent" => sent) : super
      end

      def deserialize(data)
        @quell_sent = data["quell_sent"]
        super
      end

      # A running job that queues itself starts anew, as a daily reminder does, even in `rescue`.
      # Only a continuation resumes, because its data also keeps its completed steps.
      def enqueue(*)
        @quell_starts_anew = !quell_continuable?
        super
      ensure
        @quell_starts_anew = false
      end

      private

      # Whether the running job is being saved because of an error or an interruption.
      def quell_resuming?
        return false if !@quell_progress || @quell_starts_anew

        $ERROR_INFO && !$ERROR_INFO.equal?(@quell_outer_error)
      end

      def quell_continuable? = defined?(ActiveJob::Continuable) && is_a?(ActiveJob::Continuable)

      # The number of steps that a job with ActiveJob::Continuable has completed.
      def quell_step = quell_continuable? ? continuation.to_h["completed"].to_a.size : 0

      def quell_track(&block)
        delivery_job = self.class.ancestors.map(&:to_s).intersect?(DELIVERY_JOBS)
        action = arguments.first(2).join("#") if delivery_job
        progress = Progress.new(job_id, @quell_sent || [], action) { quell_step }
        @quell_progress = progress
        @quell_outer_error = $ERROR_INFO
        @quell_sent = nil
        result = progress.as_current(&block)
        # A mailer that rescues every error, as Redmine's does, would lose the message.
        raise progress.unsent.values.first if progress.unsent.any?

        result
      rescue StandardError => e
        @quell_sent = progress.sent
        raise unless delivery_job && e.is_a?(NotSent) && executions < ATTEMPTS

        quell_retry(e)
      ensure
        @quell_progress = @quell_outer_error = nil
      end

      def quell_retry(error)
        due = error.not_before ? error.not_before - Time.now : 0
        retry_job(wait: [[2**executions, LONGEST_PAUSE_SECONDS].min, due].max, error:)
      rescue NotImplementedError # The inline adapter cannot schedule a job.
        raise error
      end
    end
  end
end
