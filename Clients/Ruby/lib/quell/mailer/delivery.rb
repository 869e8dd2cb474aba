# frozen_string_literal: true

require "digest"
require "net/smtp"
require_relative "throttling"

module Quell
  module Mailer
    # One attempt to deliver a message: checks the recipients, and sends the allowed copies.
    class Delivery
      DELIVERED = %i[sent unchecked].freeze
      # After one of these, the remaining copies would fail too.
      CONNECTION_ERRORS = [SystemCallError, IOError, SocketError, Timeout::Error,
                           OpenSSL::SSL::SSLError, Net::SMTPAuthenticationError].freeze

      def initialize(mail, method, settings)
        @mail = mail
        @method = method
        @settings = settings
        @job = Progress.current
        @responses = []
        @errors = []
        @due = []
      end

      # Returns the delivery method's first response.
      def run
        @job&.unsent&.delete(@mail)
        @plan = Plan.new(@mail, @settings).read
        send_to_all
      rescue StandardError => e
        fail_job(e) if fails_job?(e)
        raise
      end

      private

      # Only the retry after NotSent skips delivered copies, so no other error of a further message
      # may fail the job.
      def fails_job?(error)
        return @job&.delivery_job? if error.is_a?(NotSent)

        @job&.queued_for?(@mail) && caused_by_quell?(error)
      end

      # `raise_delivery_errors` governs only the errors that would also occur without Quell.
      def caused_by_quell?(error)
        error.is_a?(Error) || !(@errors.include?(error) || @plan&.recipients&.empty?)
      end

      def fail_job(error)
        @mail.raise_delivery_errors = true # Otherwise the observers would see a delivery.
        @job.unsent[@mail] = error
      end

      def send_to_all
        raise ArgumentError, "the message has no recipient" if @plan.recipients.empty?

        pending = resume
        begin
          send_checked(pending) if pending.any? && @plan.stream
          transmit(pending, :unchecked, nil) if pending.any? && !@plan.stream
        rescue Refused, *CONNECTION_ERRORS => e
          @errors << e
        end
        raise_if_unfinished
        @first_result&.copy_ids_to(@mail) # Only now, so that no other copy gets these headers.
        @mail.quell_unfinished = nil
        @responses.first
      end

      def status = @mail.quell_status

      def smtp? = [Mail::SMTP, Mail::SMTPConnection].include?(@method.class)

      def fail_open? = @settings.fail_open?(@plan.stream) && !@plan.copies.needs_link?

      # Identifies the message in a later attempt.
      def fingerprint
        @fingerprint ||= begin
          content = [@mail.subject, *@plan.copies.texts] unless @job&.delivery_job?
          parts = [@mail.quell_origins&.first, *(@plan.header("message") || content)]
          Digest::SHA256.hexdigest(parts.map { |one| one.to_s.b }.join("\0"))[0, 20]
        end
      end

      # Returns the recipients to whom no failed attempt, of this object or job, has delivered.
      def resume
        repeated = @mail.quell_unfinished&.start_with?(fingerprint)
        before = repeated ? status : {}
        @mail.quell_message_ids = {} unless repeated
        @mail.quell_unfinished = fingerprint + (@job&.id || SecureRandom.uuid) unless repeated
        @mail.quell_status = @plan.recipients.to_h do |address|
          next [address, before[address]] if DELIVERED.include?(before[address])

          [address, @job&.take_earlier(fingerprint, address) ? :sent : :unsent]
        end
        status.keys.select { |address| status[address] == :unsent }
      end

      def question
        { stream: @plan.stream, topic: @plan.topic, attributes: @plan.attributes,
          message: @plan.header("message") || @mail.quell_unfinished,
          deadline: (@settings.fail_open_after if fail_open?), fails_open: fail_open? }
      end

      def prepare(addresses)
        # Otherwise each queued newsletter would hold up the password resets for a whole deadline.
        if @job&.delivery_job? && !fail_open? && @settings.client.stalled?
          raise NotSent, "Quell cannot decide: the nodes have just timed out"
        end

        refs = addresses.map { |one| @plan.ref_for(one) }
        tag = @plan.header("tag")
        @settings.client.prepare(addresses, **question, tag:, refs:).all
      end

      def send_checked(addresses)
        answers = prepare(addresses)
        @marketing = answers.any? { |one| one.stream_class == "marketing" }
        @settings.note_marketing(@plan.stream) if @marketing
        @plan.refuse_unchecked_recipients { @marketing }
        groups(answers.select { |one| admit(one) }).each do |group|
          group = group.select { |one| !one.expired? || admit(check_again(one)) }
          next if group.empty?

          outcome = group.any?(&:unknown?) ? :unchecked : :sent
          transmit(group.map(&:address), outcome, (group.first if group.one?))
        end
      end

      def check_again(answer)
        @settings.client
                 .check([answer.address], **question, uncounted_tag: @plan.header("tag"))
                 .all.first
      end

      # Whether to send to a recipient. Records the reason if not.
      def admit(answer)
        if answer.unknown?
          raise NotSent, "Quell cannot decide: #{answer.reason}" unless fail_open? && answer.outage?

          @settings.warn("sends #{@plan.stream} mail unchecked: #{answer.reason}")
        elsif answer.not_before
          status[answer.address] = :postponed
          @due << answer.not_before
        elsif answer.drop?
          status[answer.address] = answer.reason == "invalid" ? :invalid : :suppressed
          @settings.warn("dropped a recipient of #{@plan.sender}: #{answer.reason}")
        end
        status[answer.address] == :unsent
      end

      # Transactional mail stays one message, unless it has a link or has lost everyone in To.
      def groups(answers)
        whole = answers.size == status.size || answers.map(&:address).intersect?(@mail.to_addrs)
        whole && !@marketing && !@plan.copies.needs_link? ? [answers] : answers.map { |one| [one] }
      end

      def link_for(answer)
        return answer&.url if answer&.url || !@plan.copies.needs_link?

        raise Refused, "cannot replace #{Placeholder::NAME}: the node has no `public_url`"
      end

      def copy_for(addresses, answer)
        enforce = @settings.mode == :enforce
        headers = enforce && @marketing ? answer.headers : {}
        copy = @plan.copies.build(addresses, link_for(answer), headers)
        shown = addresses & @plan.envelope
        unless smtp? || !@plan.stream || shown.sort == @mail.destinations.sort
          @plan.copies.narrow_headers(copy, shown)
        end
        # SES v2 delivers to an explicit envelope, and to Cc and Bcc as well.
        copy.smtp_envelope_to = addresses unless copy.smtp_envelope_to.sort == addresses.sort
        if enforce && smtp? && @settings.return_path && answer&.return_path
          copy.smtp_envelope_from = answer.return_path
        end
        copy
      end

      def transmit(addresses, outcome, answer)
        copy = copy_for(addresses, answer)
        result = ProviderResult.new(copy)
        # A delivery method may keep a message's data: Resend's keeps the headers, with the link.
        @responses << Throttling.deliver(@method.clone(freeze: false), copy)
      rescue Error, *CONNECTION_ERRORS
        raise
      rescue StandardError => e
        @errors << e
        @settings.warn("could not deliver a copy: #{e.class}")
        refused = e.is_a?(Net::SMTPFatalError) || e.is_a?(Net::SMTPSyntaxError)
        addresses.each { |address| status[address] = :refused } if refused
      else
        deferred = Throttling.deferred(@responses.last, copy)
        @errors << Throttling::Deferred.new("SES has throttled a copy") if deferred.any?
        (addresses - deferred).each do |address|
          status[address] = outcome
          @mail.quell_message_ids[address] = result.message_id
          @job&.record(fingerprint, address)
        end
        @first_result ||= result
        # `message_id` omits the angle brackets, which the next copy needs.
        @mail["Message-ID"] = "<#{copy.message_id}>" if copy.message_id && smtp?
      ensure
        (@first_result || result)&.copy_attributes_to(@mail)
      end

      # Whether a throttled attempt that delivered nothing raises NotSent, so that it is retried.
      def wait_for_provider?
        (@job&.queued_for?(@mail) || status.values.intersect?(DELIVERED)) &&
          status.value?(:unsent) && @errors.any? { Throttling.error?(_1) }
      end

      # A queue backend's own retry would repeat this attempt's copies, so a failure after a
      # delivered copy becomes NotSent, which Active Job retries with the progress.
      def raise_if_unfinished
        failed = status.value?(:unsent)
        raise NotSent.new("a function postponed the message", (@due.min unless failed)) if @due.any?
        raise @errors.last if @errors.any? && @responses.empty? && !wait_for_provider?
        raise NotSent, "some copies failed: #{@errors.last.class}", cause: @errors.last if failed
      end
    end
  end
end
