# frozen_string_literal: true

require "delegate"

module Quell
  module Mailer
    # Records which mailer and action built a message.
    module MailerHook
      def mail(...)
        classes = self.class.ancestors.grep(Class).filter_map(&:name)
        message.quell_origins = classes.flat_map { |name| ["#{name}##{action_name}", name] }
        super
      end

      # An error that the mailer's `rescue_from` has handled does not fail the job.
      def rescue_with_handler(error)
        handled = super
        Progress.current&.unsent&.delete(message) if handled && !error.is_a?(NotSent)
        handled
      end
    end

    # Wraps the delivery method after the interceptors, which may change it or the recipients.
    # Both `deliver` and `deliver!` run the interceptors first and the observers last.
    module MessageHook
      attr_accessor :quell_origins, :quell_status, :quell_message_ids, :quell_unfinished,
                    :quell_checked

      def inform_interceptors
        quell_unwrap
        super
        @delivery_method = Gate.new(@delivery_method) if Mailer.settings && !quell_checked
      end

      def inform_observers
        quell_unwrap
        super
      end

      def quell_unwrap
        @delivery_method = @delivery_method.__getobj__ if @delivery_method.is_a?(Gate)
      end
    end

    # Takes the place of the delivery method for one delivery.
    class Gate < SimpleDelegator
      def deliver!(mail)
        mail.quell_unwrap
        Mailer.deliver(mail, __getobj__)
      rescue StandardError => e
        sender = mail.quell_origins&.first || "mail"
        Mailer.settings.warn("did not send #{sender}: #{e.message} (#{e.class})")
        raise
      end
    end
  end
end
