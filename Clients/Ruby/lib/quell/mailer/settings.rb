# frozen_string_literal: true

module Quell
  module Mailer
    # The validated options of `Quell::Mailer.configure`.
    class Settings
      NAME = /[a-z0-9][a-z0-9._-]*/
      TARGET = %r{\A(#{NAME})(?:[/:](#{NAME}|\*))?\z}

      attr_reader :mode, :mailers, :classify, :unclassified, :fail_open_after, :return_path
      attr_writer :client

      def initialize(unclassified:, mode: :enforce, mailers: {}, classify: nil, client: nil,
                     fail_open_streams: [], fail_open_after: 1, return_path: true, logger: nil)
        @unclassified = unclassified.to_s
        @mode = mode.to_sym
        @mailers = mailers.to_h { |name, target| [name.to_s, target.to_s] }
        @classify = classify
        @client = client
        @fail_open_streams = fail_open_streams.map(&:to_s)
        @fail_open_after = fail_open_after
        @return_path = return_path
        @logger = logger
        validate
      end

      # Created on first use, so that tasks such as `assets:precompile` need no API key.
      def client = @client ||= Client.new

      def fail_open?(stream) = @fail_open_streams.include?(stream)

      def note_marketing(stream)
        return unless @fail_open_streams.delete(stream)

        warn("ignores the marketing stream #{stream} in fail_open_streams")
      end

      # Omits addresses, which the errors of mail servers and providers often quote.
      def warn(text)
        logger = @logger || (ActionMailer::Base.logger if defined?(ActionMailer::Base)) || Kernel
        logger.warn("Quell #{text.scrub.gsub(/\S+/) { _1.include?('@') ? '[address]' : _1 }}")
      end

      private

      def validate
        unless %i[observe suppress enforce].include?(mode)
          raise ArgumentError, "`mode` must be observe, suppress or enforce"
        end
        unless [unclassified, *mailers.values].all?(TARGET)
          raise ArgumentError, "`unclassified` and `mailers` take STREAM[/TOPIC], skip or refuse"
        end
        raise ArgumentError, "`fail_open_after` must be positive" unless fail_open_after.positive?
        return if @fail_open_streams.all?(/\A#{NAME}\z/) && !fail_open?("marketing")

        raise ArgumentError, "`fail_open_streams` takes only transactional streams, without a topic"
      end
    end
  end
end
